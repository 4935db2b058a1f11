// Package apitest is the harness for the tests of api and its surfaces.
//
// A test makes a [Node], which applies commands to a real state, a server over it with
// [NewServer], and a [Client]. Each exchange of that client is [Checked] against the
// OpenAPI description that the server serves.
package apitest
