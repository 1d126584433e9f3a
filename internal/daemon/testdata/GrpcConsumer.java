import java.net.HttpURLConnection;
import java.net.URL;
import java.time.Duration;
import java.util.Map;
import java.util.Scanner;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.message.MessageView;

/**
 * Push consumers on the gRPC SDK whose work a test does. Each line of the input, "TOPIC GROUP URL", starts one. It posts
 * the body of each message to the URL, and acknowledges it if the answer is 200. The end of the input ends them all.
 */
public class GrpcConsumer {
    public static void main(String[] args) {
        var proxy = ClientConfiguration.newBuilder()
                .setEndpoints(args[0]).enableSsl(false).setRequestTimeout(Duration.ofMinutes(1)).build();
        for (var input = new Scanner(System.in); input.hasNext(); ) {
            subscribe(proxy, input.next(), input.next(), input.next());
        }
        Runtime.getRuntime().halt(0);
    }

    private static void subscribe(ClientConfiguration proxy, String topic, String group, String url) {
        for (int tries = 0; tries < 10; tries++) { // a cold proxy is slower than its own time limits
            try {
                ClientServiceProvider.loadService().newPushConsumerBuilder().setClientConfiguration(proxy)
                        .setConsumerGroup(group).setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL))
                        .setConsumptionThreadCount(64).setMessageListener(message -> post(url, message)).build();
                return;
            } catch (Exception e) {
                System.err.println(e);
            }
        }
    }

    private static ConsumeResult post(String url, MessageView message) {
        try {
            var body = new byte[message.getBody().remaining()];
            message.getBody().get(body);
            var connection = (HttpURLConnection) new URL(url).openConnection();
            connection.setDoOutput(true);
            connection.getOutputStream().write(body);
            return connection.getResponseCode() == 200 ? ConsumeResult.SUCCESS : ConsumeResult.FAILURE;
        } catch (Exception e) {
            return ConsumeResult.FAILURE;
        }
    }
}
