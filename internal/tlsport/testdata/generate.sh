#!/bin/bash
# Makes the key stores with keytool and openssl, and records in java.txt how Java reads them.
# Needs Java 17, OpenSSL 3, and JAVA8_HOME. The keys are for these tests only.
set -euo pipefail
export LC_ALL=C.UTF-8
here=$(realpath "$(dirname "$0")") work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
cd "$work"

issue() { # name, then options of openssl req
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 36500 -subj "/CN=$1" -keyout "$1.key" -out "$1.pem" "${@:2}" 2>/dev/null
}
issue root
issue clients
issue other
issue issuer -CA root.pem -CAkey root.key
issue server -CA issuer.pem -CAkey issuer.key
cat root.pem clients.pem issuer.pem >unordered.pem
cat issuer.pem root.pem >chain.pem

pack() { openssl pkcs12 -export -in "$2.pem" -inkey "$2.key" -name "$2" -passout pass:changeit -out "$1" "${@:3}"; }
trust() { keytool -importcert -noprompt -keystore "$1" -storepass changeit -alias "$2" -file "$2.pem" "${@:3}"; }
copy() { keytool -importkeystore -noprompt -srckeystore "$1" -srcstorepass changeit -destkeystore "$2" "${@:3}"; }

pack unordered.p12 server -certfile unordered.pem
pack chain.p12 server -certfile chain.pem
pack legacy.p12 server -certfile chain.pem -legacy
pack no-mac.p12 server -nomac
pack other.tmp other
openssl pkcs12 -export -nokeys -in clients.pem -passout pass:changeit -out unmarked.p12
pack both.p12 server
trust both.p12 issuer
cp chain.p12 two-keys.p12
copy other.tmp two-keys.p12 -deststorepass changeit
trust two-keys.p12 clients
trust two-keys.p12 root
"$JAVA8_HOME/bin/keytool" -J-Dkeystore.pkcs12.legacy -importkeystore -srckeystore two-keys.p12 -srcstorepass changeit \
    -destkeystore java8.p12 -deststoretype PKCS12 -deststorepass changeit
copy chain.p12 key-password.jks -deststoretype JKS -deststorepass changeit -srcalias server -destkeypass 'of the key'
cat >KeyPassword.java <<'EOF' # keytool gives a PKCS12 key no password of its own
import java.io.*;
import java.security.KeyStore;
public class KeyPassword {
    public static void main(String[] args) throws Exception {
        char[] password = "changeit".toCharArray();
        KeyStore s = KeyStore.getInstance(new File("chain.p12"), password);
        s.setKeyEntry("server", s.getKey("server", password), "of the key".toCharArray(), s.getCertificateChain("server"));
        s.store(new FileOutputStream("key-password.p12"), password);
    }
}
EOF
java KeyPassword.java
copy two-keys.p12 two-keys.jks -deststoretype JKS -deststorepass changeit
copy chain.p12 unicode.jks -deststoretype JKS -deststorepass 'pä密码🔑 x' -srcalias server -destkeypass 'pä密码🔑 x'
copy chain.p12 store.jceks -deststoretype JCEKS -deststorepass changeit
trust trust.p12 clients
trust trust.jks clients -storetype JKS
trust plain-trust.p12 clients -J-Dkeystore.pkcs12.certProtectionAlgorithm=NONE

java -Dfile.encoding=UTF-8 "$here/Describe.java" >"$here/java.txt" <<EOF
chain.p12|changeit|server|
legacy.p12|changeit|SERVER|
no-mac.p12|changeit|server|
unordered.p12|changeit|server|
both.p12|changeit|server|
two-keys.p12|changeit|server|
two-keys.p12|changeit|other|
java8.p12|changeit|server|
key-password.p12|changeit|server|of the key
key-password.jks|changeit|server|of the key
key-password.jks||server|of the key
two-keys.jks|changeit|server|
unicode.jks|pä密码🔑 x|server|
trust.p12|changeit||
trust.jks|||
plain-trust.p12|||
EOF
cp ./*.p12 ./*.jks ./*.jceks "$here"
