import com.google.gson.GsonBuilder;
import com.segment.analytics.Analytics;
import com.segment.analytics.Callback;
import com.segment.analytics.messages.*;
import com.sensorsdata.analytics.javasdk.SensorsAnalytics;
import com.sensorsdata.analytics.javasdk.bean.SensorsAnalyticsIdentity;
import com.sensorsdata.analytics.javasdk.consumer.*;
import java.math.BigDecimal;
import java.util.*;
import java.util.concurrent.Semaphore;

/** Sends one customer's story through a Java SDK, as send.py does: Send MODE URL KEY USER */
final class Send {
    static final long ORDER = 2026111112345678901L;
    static final BigDecimal TOTAL = new BigDecimal("12345678.90"), PRICE = new BigDecimal("4115226.30");
    static final Date YESTERDAY = new Date(System.currentTimeMillis() - 86_400_000);
    static final Map<String, Object> TRAITS = map("name", "小米😀", "interests", new ArrayList<>(List.of("tea")),
        "birthday", new GregorianCalendar(1993, Calendar.MAY, 1).getTime(), "guide", "g1");

    /** Unlike Map.of, it takes null, and the SDK may change it. */
    static Map<String, Object> map(Object... pairs) {
        var map = new HashMap<String, Object>();
        for (int i = 0; i < pairs.length; i += 2) map.put((String) pairs[i], pairs[i + 1]);
        return map;
    }

    static void segment(Analytics.Builder builder, String user) throws Exception {
        var delivered = new Semaphore(0);
        var sdk = builder.retries(100).callback(new Callback() {
            @Override public void success(Message message) { delivered.release(); }

            @Override public void failure(Message message, Throwable cause) {
                cause.printStackTrace();
                System.exit(1);
            }
        }).build();
        var calls = new ArrayList<MessageBuilder<?, ?>>();
        calls.add(AliasMessage.builder("visit-" + user));
        calls.add(IdentifyMessage.builder().traits(TRAITS));
        calls.add(IdentifyMessage.builder().traits(map("email", user + "@shop.example")));
        for (int i = 9; i >= 0; i--) {
            calls.add(IdentifyMessage.builder().traits(map("address", map("city", "c" + i))));
            calls.add(TrackMessage.builder("Product Viewed"));
        }
        calls.add(IdentifyMessage.builder().traits(map("guide", null, "interests", List.of("tea", "go"))));
        calls.add(TrackMessage.builder("Order Completed").properties(map("order_id", ORDER, "total", TOTAL,
            "currency", "CNY", "products", List.of(map("sku", "007", "price", PRICE, "quantity", 3)))));
        calls.add(TrackMessage.builder("Order Refunded").properties(map("order_id", ORDER, "total", 0.07)));
        calls.add(TrackMessage.builder("Order Completed").properties(map("order_id", "B", "total", 5)));
        calls.add(TrackMessage.builder("Order Cancelled").properties(map("order_id", "B")));
        sdk.enqueue(TrackMessage.builder("Product Viewed").anonymousId("visit-" + user).timestamp(YESTERDAY));
        for (var call : calls) sdk.enqueue(call.userId(user));
        sdk.flush();
        delivered.acquire(calls.size() + 1);
    }

    static void sensors(Consumer consumer, String user) throws Exception {
        var sdk = new SensorsAnalytics(consumer);
        var login = SensorsAnalyticsIdentity.builder().addIdentityProperty("$identity_login_id", user).build();
        var email = SensorsAnalyticsIdentity.builder()
            .addIdentityProperty("$identity_email", user + "@shop.example").build();
        sdk.track("visit-" + user, false, "ViewProduct", map("$time", YESTERDAY));
        sdk.trackSignUp(user, "visit-" + user);
        sdk.bind(login, email);
        sdk.profileSet(user, true, TRAITS);
        for (int i = 9; i >= 0; i--) {
            sdk.profileSet(user, true, "city", "c" + i);
            sdk.trackById(email, "ViewProduct", map());
            sdk.profileIncrement(user, true, "points", 3_000_000_000L);
        }
        sdk.profileUnset(user, true, "guide");
        sdk.profileAppend(user, true, "interests", "go");
        sdk.track(user, true, "PayOrder", map("order_id", ORDER, "order_amount", TOTAL));
        sdk.track(user, true, "PayOrderDetail",
            map("order_id", ORDER, "commodity_id", "007", "commodity_quantity", 3, "present_price", PRICE));
        sdk.track(user, true, "RefundOrder", map("order_id", ORDER, "refund_amount", 0.07));
        sdk.track(user, true, "PayOrder", map("order_id", "B", "order_amount", 5));
        sdk.track(user, true, "CancelOrder", map("order_id", "B"));
        while (true) {
            try {
                sdk.flush();
                return;
            } catch (RuntimeException e) { // it has kept the batch
                Thread.sleep(500);
            }
        }
    }

    public static void main(String[] args) throws Exception {
        String mode = args[0], url = args[1], key = args[2], user = args[3];
        String address = url + "/sa?project=default&token=" + key;
        switch (mode) {
            case "segment" -> segment(Analytics.builder(key).endpoint(url), user);
            case "segment-nulls" ->
                segment(Analytics.builder(key).endpoint(url).gsonBuilder(new GsonBuilder().serializeNulls()), user);
            case "batch" -> sensors(new BatchConsumer(address, 50, true, 180), user);
            case "fast" -> sensors(new FastBatchConsumer(address, false, 50, 6000, 3600, 180,
                failed -> Runtime.getRuntime().halt(1)), user);
            case "debug", "dry" -> sensors(new DebugConsumer(address, mode.equals("debug")), user);
            default -> throw new IllegalArgumentException(mode);
        }
        System.exit(0); // the SDKs' idle threads would linger
    }
}
