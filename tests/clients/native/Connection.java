import org.openapitools.client.ApiClient;

/** The client as the recipe sets it up. */
final class Connection {
    static ApiClient open(String url, String key) {
        return Checkout.connect(url, key);
    }
}
