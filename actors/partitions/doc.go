// Package partitions tracks which node owns which services. Services are hashed into partitions;
// each partition has one owner, and moves as a whole when a node joins or leaves. The new owner
// accepts commands immediately, and gets the old owner's state through replication.
package partitions
