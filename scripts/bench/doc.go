// Package bench measures a deployment of three processes through its HTTP API. Unless a
// benchmark names the file driver, its driver answers at once, so the results show only
// Lockstep's own time. Each benchmark also measures a baseline of the machine in the same run.
package bench
