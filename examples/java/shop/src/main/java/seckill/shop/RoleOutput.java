package seckill.shop;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.output.CommandOutput;
import java.nio.ByteBuffer;

/** Picks the role out of a reply to HELLO, which is a map in RESP3 and a flat list in RESP2. It may have none. */
class RoleOutput extends CommandOutput<byte[], byte[], String> {
    private String previous = "";

    RoleOutput() {
        super(ByteArrayCodec.INSTANCE, null);
    }

    @Override
    public void set(ByteBuffer bytes) {
        String text = bytes == null ? "" : UTF_8.decode(bytes).toString();
        if (output == null && previous.equals("role")) {
            output = text;
        }
        previous = text;
    }

    @Override
    public void set(long number) {
        previous = "";
    }
}
