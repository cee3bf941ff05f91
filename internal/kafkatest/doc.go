// Package kafkatest starts an Apache Kafka cluster for tests: by default, three processes on 127.0.0.1, each
// a broker and a controller. Versions before 3.9 run with a ZooKeeper process instead of controllers, and
// without TLS.
//
// It needs Linux or macOS and Java 17 or newer. The first start also needs Maven, and downloads
// about 45 MB into the user's cache directory.
//
// A jar runs only if its SHA-256 is listed in checksums-VERSION.txt. To add a Kafka version, run
//
//	mvn -f pom.xml dependency:copy-dependencies -DincludeScope=runtime \
//	    -Dkafka.version=VERSION -DoutputDirectory=DIR
//	cd DIR && LC_ALL=C sha256sum *.jar
//
// and put the output into that file.
//
// Kafka's standard authorizer is enabled. Clients without authentication are User:ANONYMOUS, which is a
// superuser, like Admin. The users Alice and Bob have only the ACLs that a test grants them.
//
// Close kills the processes and removes their files. The same happens if the test process exits or is
// killed before Close.
package kafkatest
