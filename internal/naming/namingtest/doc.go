// Package namingtest has shared helpers for testing code that implements or uses package naming:
//   - [Oracle], an in-memory reference registry with a fake clock. The API servers are tested
//     against it.
//   - [Run], the conformance suite for every implementation of [naming.Registry].
//   - Generators of keys, instances, commands and pauses. They use few distinct values, so that
//     random commands keep hitting the same instances.
//
// Only tests import it. V1 and V2 are data models here, never API versions.
package namingtest
