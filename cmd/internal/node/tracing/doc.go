// Package tracing sends traces of failovers to a collector of OpenTelemetry.
//
// A trace has a span for the failover, one for each of its phases, and one for each call to
// a driver in them. The node that made a call sends its span. The leader sends the others,
// once the failover has ended. Their IDs follow from the ID of the failover, so the spans of
// all nodes fit together although no node asks another. A leader that is lost in the moment
// in which a failover ends takes the spans of its phases with it.
//
// Spans have names, numbers, times and codes. They have no text of a user or a driver,
// because it may contain secrets.
package tracing
