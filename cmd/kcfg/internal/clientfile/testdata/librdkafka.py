"""Queries the librdkafka library that $LIBRDKAFKA names.

keys   prints defaults/librdkafka-keys.txt.
start  reads a JSON list of {Kind, Text}, and prints each client's startup error or "".
       Without a Kind, it only sets the properties.

The clients have no brokers and no authentication, so they connect nowhere.
"""
import ctypes as c
import json
import os
import re
import sys
from concurrent.futures import ThreadPoolExecutor

lib = c.CDLL(os.environ["LIBRDKAFKA"])
libc = c.CDLL(None)


class Pointer(c.c_void_p):
    """A pointer that ctypes does not convert to an int."""


for function in lib.rd_kafka_conf_new, lib.rd_kafka_new, lib.rd_kafka_topic_new, libc.open_memstream:
    function.restype = Pointer


def accepted_keys():
    """Yields each key and its type. The library does not list hidden keys, so this tries every string in its file."""
    conf, error = lib.rd_kafka_conf_new(), c.create_string_buffer(512)

    def refusal(key, value):
        failed = lib.rd_kafka_conf_set(conf, key, value, error, c.c_size_t(len(error)))
        return error.value.decode() if failed else ""

    with open(os.environ["LIBRDKAFKA"], "rb") as file:
        strings = re.findall(rb"[\w.-]+(?=\0)", file.read())
    # The linker stores a string only once if it is the end of another.
    for key in {s[i:] for s in strings for i in range(len(s)) if s[i:i + 1].islower()}:
        text = refusal(key, b"-2000000000")
        if limits := re.search(r"allowed range (\S+)\.\.(\S+)", text):
            yield key.decode(), f"integer {limits[1]} {limits[2]}"
        elif "Expected bool" in text:
            yield key.decode(), "boolean true false"
        elif not text:
            yield key.decode(), "string"


def keys():
    text, size = c.c_char_p(), c.c_size_t()
    stream = libc.open_memstream(c.byref(text), c.byref(size))
    lib.rd_kafka_conf_properties_show(stream)
    libc.fclose(stream)
    table = {}
    prefix = ""
    for line in text.value.decode().splitlines():
        if line.startswith("## Topic"):
            prefix = "topic."
        match = re.search(r"\*Type: (\w+)", line)
        if not match:
            continue
        key, _, allowed = [cell.strip() for cell in line.split("|")[:3]]
        value_type = {"CSV": "flags", "see": "pointer"}.get(match[1], match[1])
        spec = " ".join([value_type] + re.sub(r",|\.\.", " ", allowed).split())
        if key == "partitioner":
            spec = " ".join(["name"] + re.findall(r"`(\w+)` - ", line))
        table.setdefault(key, spec)
        table.setdefault(prefix + key, spec)
    table["topic.compression.type"] = table["topic.compression.codec"]
    table = dict(accepted_keys()) | table
    for key in sorted(table):
        print(key, table[key])


def start(case):
    error = c.create_string_buffer(512)
    size = c.c_size_t(len(error))
    conf = lib.rd_kafka_conf_new()
    lib.rd_kafka_conf_set_log_cb(conf, None)
    for line in case["Text"].splitlines():
        key, value = line.split("=", 1)
        if lib.rd_kafka_conf_set(conf, key.encode(), value.encode(), error, size):
            return error.value.decode()
    if not case["Kind"]:
        return ""
    assert not re.search(r"bootstrap\.servers|broker\.list|sasl|mock", case["Text"])
    client = lib.rd_kafka_new(int(case["Kind"] == "consumer"), conf, error, size)
    if not client:
        return error.value.decode()
    # Some conflicts only surface when the client first uses a topic.
    topic = lib.rd_kafka_topic_new(client, b"orders", None)
    if topic:
        lib.rd_kafka_topic_destroy(topic)
    lib.rd_kafka_destroy(client)
    return "" if topic else "invalid topic configuration"


if sys.argv[1] == "keys":
    keys()
else:
    with ThreadPoolExecutor(16) as pool:
        json.dump(list(pool.map(start, json.load(sys.stdin))), sys.stdout)
