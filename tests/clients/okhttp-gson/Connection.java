import org.openapitools.client.ApiClient;

/** The client of the generator's default library. */
final class Connection {
    static ApiClient open(String url, String key) {
        var client = new ApiClient().setBasePath(url).setReadTimeout(180_000);
        client.setBearerToken(key);
        return client;
    }
}
