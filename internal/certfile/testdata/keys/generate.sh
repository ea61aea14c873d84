#!/bin/sh
# Regenerates the test keys in this directory with OpenSSL 3.4, keytool, the NSS tools and Bouncy Castle
# (BCPROV is the path of bcprov.jar). They protect nothing.
set -eu
cd "$(dirname "$0")"
rm -f ./*.pem ./*.p12 ./*.jks ./*.jceks
password='correct horse'
issue() { name=$1; shift; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 36500 -subj "/CN=$name" -keyout "$name-key.pem" -out "$name.pem" "$@" 2>/dev/null; }
issue root
issue intermediate -CA root.pem -CAkey root-key.pem
issue shop -CA intermediate.pem -CAkey intermediate-key.pem
rm root-key.pem intermediate-key.pem

pkcs8() { name=$1; shift; openssl pkcs8 -topk8 -in shop-key.pem -passout "pass:$password" -out "encrypted-$name.pem" "$@"; }
pkcs8 aes256 -v2 aes256
pkcs8 aes128-sha1 -v2 aes128 -v2prf hmacWithSHA1
pkcs8 des3 -v2 des3
pkcs8 pbe-sha1-3des -v1 PBE-SHA1-3DES
openssl ec -in shop-key.pem -aes128 -passout "pass:$password" -out encrypted-legacy.pem 2>/dev/null
openssl pkcs8 -topk8 -scrypt -in shop-key.pem -passout "pass:$password" -out scrypt.pem

pkcs12() { name=$1; shift; openssl pkcs12 -export -name shop -in shop.pem -inkey shop-key.pem -certfile intermediate.pem -out "$name.p12" "$@"; }
pkcs12 openssl -passout "pass:$password"
pkcs12 openssl-legacy -legacy -passout "pass:$password"
pkcs12 no-password -passout pass:

# Two private keys and a trusted certificate, with the current and the legacy algorithms.
keytool -importkeystore -srckeystore openssl.p12 -srcstorepass "$password" -destkeystore keytool.p12 -deststorepass "$password"
keytool -genkeypair -alias other -keyalg Ed25519 -dname CN=other -validity 36500 -keystore keytool.p12 -storepass "$password"
keytool -importcert -noprompt -alias root -file root.pem -keystore keytool.p12 -storepass "$password"
keytool -J-Dkeystore.pkcs12.legacy -importkeystore -srckeystore keytool.p12 -srcstorepass "$password" -destkeystore keytool-legacy.p12 -deststorepass "$password"
for type in jks jceks; do
	keytool -importkeystore -srckeystore openssl.p12 -srcstorepass "$password" -destkeystore "shop.$type" -deststoretype $type -deststorepass "$password"
done

# Less common algorithms.
pkcs12 no-mac -nomac -passout "pass:$password"
pkcs12 sha384-mac -macalg sha384 -passout "pass:$password"
pkcs12 pbmac1 -pbmac1_pbkdf2 -passout "pass:$password"
pkcs12 des3 -keypbe des-ede3-cbc -certpbe des-ede3-cbc -passout "pass:$password"
pkcs12 rc2-128 -legacy -certpbe PBE-SHA1-RC2-128 -passout "pass:$password"
pkcs12 rc4 -legacy -certpbe PBE-SHA1-RC4-128 -passout "pass:$password"

# A second certificate for the same key, under another alias.
work=$(mktemp -d)
openssl req -x509 -key shop-key.pem -days 36500 -subj /CN=renewed -out "$work/renewed.pem"
openssl pkcs12 -export -name renewed -in "$work/renewed.pem" -inkey shop-key.pem -passout "pass:$password" -out "$work/entry.p12"
cp keytool.p12 renewed.p12
keytool -importkeystore -srckeystore "$work/entry.p12" -srcstorepass "$password" -destkeystore renewed.p12 -deststorepass "$password"
keytool -J-Dkeystore.pkcs12.legacy -importkeystore -srckeystore renewed.p12 -srcstorepass "$password" -destkeystore renewed-legacy.p12 -deststorepass "$password"

# BER with indefinite lengths.
certutil -N -d "$work" --empty-password
pk12util -i openssl.p12 -d "$work" -W "$password"
pk12util -o nss.p12 -n shop -d "$work" -W "$password"
keytool -importkeystore -srckeystore openssl.p12 -srcstorepass "$password" -destkeystore bouncy-castle.p12 -deststorepass "$password" \
	-deststoretype PKCS12 -destprovidername BC -providerclass org.bouncycastle.jce.provider.BouncyCastleProvider -providerpath "$BCPROV"
rm -r "$work"
