// Package auth holds the rules for authentication and authorization: users, roles, permissions
// (RBAC), tokens and login throttling. It is compatible with Nacos's tables and tokens, but avoids
// Nacos's vulnerabilities (docs/authentication.md).
//
// It does no I/O and reads no clock: time is an argument, and a [Store] persists the accounts.
// Package auth/access applies the rules to requests.
package auth
