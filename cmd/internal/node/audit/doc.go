// Package audit keeps the decisions of a node in files, and the hash of each failover that
// has ended. Each record holds the hash of the
// record before it, so that [Verify] finds records that were removed, changed or moved.
//
// The hashes need no key. A program that may write the files can therefore replace all
// records after some point, or remove the last ones. The node logs the hash of the last record
// when it starts and stops, and with each new file. Keep that log on another machine.
package audit
