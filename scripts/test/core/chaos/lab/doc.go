// Package lab runs the nodes of a deployment and breaks them. Each node is a real process
// with its own disk and network link, and the lab can take each of these away and give it
// back.
package lab
