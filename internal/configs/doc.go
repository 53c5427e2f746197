// Package configs has the rules of configurations: how they are named, what publishing and
// removing one does, which of its releases a client is given, and the formats that clients send.
// Nothing here has a clock, a goroutine or a disk.
//
// A configuration is a text with a name. Beside the text that everybody is given it may have a beta
// release for some addresses, and releases for clients that carry a tag. Each is a [Config] of its
// own, told apart by its [Variant].
//
// [Store] is what keeps them. Package configs/service serves them to clients.
package configs
