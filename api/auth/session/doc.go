// Package session keeps the sessions of the web pages.
//
// A session is a cookie that holds its user's token, encrypted. So a node records nothing at a login,
// and judges the token anew at each request. A logout is recorded with the key of its session.
//
// Keys and logouts travel together from node to node, outside the Raft log. So they need no leader, and
// are in no state backup. A node that has the key of a session has also got the logouts that its
// sender knew. It forgets them only with the key, so neither a restore nor a bound revives a session.
package session
