package io.github.kcfg;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Encodes a record batch without compression or a producer ID. */
final class Batch {
    // The _POS constants are byte positions in a batch.
    static final int HEADER_BYTES = 61, CRC_POS = 17, ATTRIBUTES_POS = 21, LAST_OFFSET_DELTA_POS = 23;
    private static final int MAX_VARINT_BYTES = 5;

    private final List<byte[]> records = new ArrayList<>();

    /** Adds a record, which is a tombstone if value is null. Each header's key is followed by its value. */
    void add(String key, String value, String... headers) {
        ByteBuffer record = ByteBuffer.allocate(Report.MAX_BYTES).put(new byte[2]); // attributes, timestamp delta
        putVarint(record, records.size()); // offset delta
        putVarint(putField(putField(record, key), value), headers.length / 2);
        for (String text : headers)
            putField(record, text);
        records.add(Arrays.copyOf(record.array(), record.position()));
    }

    byte[] encode(long timestamp) {
        ByteBuffer batch = ByteBuffer.allocate(HEADER_BYTES + records.stream().mapToInt(record -> MAX_VARINT_BYTES + record.length).sum());
        batch.putLong(0).putInt(0).putInt(-1).put((byte) 2).putInt(0).putShort((short) 0).putInt(records.size() - 1)
            .putLong(timestamp).putLong(timestamp).putLong(-1).putShort((short) -1).putInt(-1).putInt(records.size());
        for (byte[] record : records)
            putVarint(batch, record.length).put(record);
        int size = batch.position(), crc = -1;
        for (int i = ATTRIBUTES_POS * 8; i < size * 8; i++) // Java 8 has no CRC-32C
            crc = crc >>> 1 ^ -((crc ^ batch.get(i / 8) >> i % 8) & 1) & 0x82F63B78;
        // The batch length is at byte 8, and excludes the 12 bytes of the base offset and the length itself.
        return Arrays.copyOf(batch.putInt(8, size - 12).putInt(CRC_POS, ~crc).array(), size);
    }

    private static ByteBuffer putField(ByteBuffer out, String text) {
        return text == null ? putVarint(out, -1) : putVarint(out, text.getBytes(UTF_8).length).put(text.getBytes(UTF_8));
    }

    private static ByteBuffer putVarint(ByteBuffer out, int value) {
        int rest = value << 1 ^ value >> 31;
        for (; rest > 0x7F; rest >>>= 7)
            out.put((byte) (rest | 0x80));
        return out.put((byte) rest);
    }
}
