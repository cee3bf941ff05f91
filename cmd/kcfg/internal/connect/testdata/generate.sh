#!/usr/bin/env bash
# Regenerates the test-only keys and stores with OpenSSL 3 and Java 17.
set -euo pipefail
cd "$(dirname "$0")/stores"

work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
touch "$work/index"
printf '%s\n' '[ca]' default_ca=ca "database=$work/index" "new_certs_dir=$work" "serial=$work/serial" \
	default_md=sha256 copy_extensions=copy policy=policy '[policy]' commonName=supplied >"$work/config"

# Usage: issue FILE COMMON_NAME EXTENSION SIGNING_OPTIONS...
issue() {
	openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc \
		-keyout "$1.key" -out "$work/request" -subj "/CN=$2" -addext "$3"
	openssl ca -config "$work/config" -batch -notext -rand_serial -in "$work/request" -out "$1.pem" \
		-startdate 20200101000000Z -enddate 21200101000000Z "${@:4}"
}
issue ca ca basicConstraints=critical,CA:true -selfsign -keyfile ca.key
issue other other basicConstraints=critical,CA:true -selfsign -keyfile other.key
issue client client basicConstraints=CA:false -cert ca.pem -keyfile ca.key
issue broker broker subjectAltName=IP:127.0.0.1 -cert ca.pem -keyfile ca.key
issue no-san localhost basicConstraints=CA:false -cert ca.pem -keyfile ca.key

encrypt() {
	openssl pkcs8 -topk8 -in client.key -passout pass:hunter2-key "${@:2}" | cat - client.pem >"$1"
}
encrypt 3des.pem -v1 PBE-SHA1-3DES
encrypt aes.pem -v2 aes256
encrypt scrypt.pem -scrypt
java ../Stores.java
rm ca.key other.key other.pem client.key client.pem
