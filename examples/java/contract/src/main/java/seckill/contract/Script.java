package seckill.contract;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Objects;

/** The two Lua scripts that a shop calls. */
public enum Script {
    RESERVE("reserve.lua"),
    TRANSITION("transition.lua");

    /** As now_ms, it makes a script use the clock of Redis. */
    static final String SERVER_TIME = "0";

    private final String source;

    Script(String file) {
        try (InputStream in = Script.class.getResourceAsStream(file)) {
            Objects.requireNonNull(in, file + " is missing: put it on the class path, beside this class");
            source = new String(in.readAllBytes(), UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public String source() {
        return source;
    }
}
