package idgen;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.UUID;
import javax.crypto.Cipher;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.Test;

class PublicIdsTest {
    private static final String DIGITS = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

    @Test
    void javasOwnCipherDecodesTheReferenceTexts() throws Exception {
        for (var row : new ObjectMapper().readTree(new File(System.getenv("IDGEN_TEST_VECTORS"))).get("public")) {
            String prefix = row.get("prefix").asText();
            String keys = row.get("keys").asText();
            String text = row.get("text").asText();
            PublicIds ids = PublicIds.of(prefix, row.get("scheme").asText(), keys);
            ByteBuffer plain = decrypt(prefix, keys.split(",")[0], text.substring(prefix.length() + 1));
            if (plain.remaining() == Long.BYTES) {
                assertEquals(text, ids.encode(plain.getLong()));
                assertEquals(row.get("id").asText(), ids.scheme().format(ids.decodeLong(text)));
            } else {
                assertEquals(text, ids.encode(new UUID(plain.getLong(), plain.getLong())));
                assertEquals(row.get("id").asText(), ids.scheme().format(ids.decodeUuid(text)));
            }
        }
    }

    private static ByteBuffer decrypt(String prefix, String master, String digits) throws Exception {
        byte[] info = ("idgen public id 1 " + prefix + "\1").getBytes(StandardCharsets.US_ASCII);
        byte[] key = hmac(hmac(new byte[32], HexFormat.of().parseHex(master)), info);
        var cipher = Cipher.getInstance("AES/KWP/NoPadding");
        cipher.init(Cipher.DECRYPT_MODE, new SecretKeySpec(key, 0, 16, "AES"));
        String hex = digits.length() == 22 ? "%032x".formatted(number(digits))
            : "%016x%032x".formatted(number(digits.substring(0, 11)), number(digits.substring(11)));
        return ByteBuffer.wrap(cipher.doFinal(HexFormat.of().parseHex(hex)));
    }

    private static BigInteger number(String digits) {
        return digits.chars().map(DIGITS::indexOf).mapToObj(BigInteger::valueOf)
            .reduce(BigInteger.ZERO, (sum, digit) -> sum.multiply(BigInteger.valueOf(62)).add(digit));
    }

    private static byte[] hmac(byte[] key, byte[] data) throws Exception {
        var mac = Mac.getInstance("HmacSHA256");
        mac.init(new SecretKeySpec(key, "HmacSHA256"));
        return mac.doFinal(data);
    }
}
