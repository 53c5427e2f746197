// Package auth holds the rules of who may do what: users, roles, permissions, tokens and how
// often somebody may guess a password. It follows Nacos, whose tables and tokens it
// understands, without Nacos's holes (docs/security.md).
//
// There is no I/O and no clock here: time is an argument, and a [Store] keeps the accounts.
// Package auth/access puts the rules to work on requests.
package auth
