// Package query implements the queries that need all nodes: which actors exist, who is subscribed,
// and which services a data model has. It both sends them and responds to them. Events for the
// webhooks use the same requests and responses.
package query
