// Package auth authenticates the callers of the API and decides what they may do. It is
// independent of HTTP: an [Authenticator] turns a token into a [Caller], and [Policies]
// say what the caller may do, by lists of roles or by the rules of oslo.policy.
package auth
