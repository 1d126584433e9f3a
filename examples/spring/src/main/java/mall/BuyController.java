package mall;

import com.fasterxml.jackson.databind.node.ObjectNode;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.http.MediaType;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;

/** Relays each call of the app's loop. The app never sees the token, and cannot choose the user. */
@RestController
class BuyController {
    private final RestClient gateway;

    BuyController(RestClient.Builder builder,
            @Value("${mall.gateway-url}") String url, @Value("${mall.gateway-token}") String token) {
        gateway = builder.baseUrl(url).defaultHeader("Authorization", "Bearer " + token).build();
    }

    /** X-Member stands in for your login. Check eligibility on every call, because any call can reserve. */
    @PostMapping("/buy")
    ResponseEntity<byte[]> buy(@RequestHeader("X-Member") long member, @RequestBody ObjectNode click) {
        click.retain("activity_id", "sku_id", "request_id", "resume").put("user_id", Long.toString(member));

        // Unlike retrieve(), exchange() keeps the body of an error, which tells the app what to do next.
        return gateway.post().uri("/v1/buy").contentType(MediaType.APPLICATION_JSON).body(click.toString())
                .exchange((request, reply) -> ResponseEntity.status(reply.getStatusCode())
                        .contentType(MediaType.APPLICATION_JSON)
                        .body(reply.getBody().readAllBytes()));
    }
}
