import org.openapitools.client.api.AudiencesApi;
import org.openapitools.client.api.DefaultApi;
import org.openapitools.client.model.CountMembersRequest;

/** Uses the classes of release 0.4's description, where only some operations had a tag: Untagged URL KEY */
final class Untagged {
    public static void main(String[] args) throws Exception {
        var client = Connection.open(args[0], args[1]);
        System.out.println(new DefaultApi(client).countMembers(new CountMembersRequest().expr("true")).getCount()
            + " " + new AudiencesApi(client).getSchema().getCurrency());
    }
}
