// Package settings loads a [Config] from conf/application.properties, conf/cluster.conf, the
// environment and flags. Its errors name the key, the value, its source and how to fix it.
//
// The sources, in increasing precedence, are: built-in defaults, conf/application.properties, the
// environment, --set key=value, and dedicated flags such as -m. Settings that Nacos has keep their
// keys; the others start with "nactor.". keys_*.go declare them, and [Keys] lists them.
package settings
