// Package tlsfiles creates and reads the files by which the nodes of a deployment
// authenticate each other. They are the certificate of the deployment's authority, one
// certificate for each node with the node's name, and the gossip keys.
package tlsfiles
