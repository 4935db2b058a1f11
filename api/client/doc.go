// Package client is the Go client of Lockstep's HTTP API.
//
// A [Client] knows several nodes and uses any that answers. Every call takes a context.
// Calls that change something carry an idempotency key, which makes it safe to retry
// after a lost response.
//
// The nodes use the types of this package for the bodies of /v1, and the OpenAPI document is generated from their
// tags and comments. The tags see and owner say what a caller gets who may see only one project.
package client
