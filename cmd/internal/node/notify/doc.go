// Package notify sends Cinder's notifications to RabbitMQ, in the form of oslo.messaging.
//
// The log records a notice in the entry that causes it. The leader publishes the oldest ones, waits
// for the broker's confirms, and strikes them off in one entry. So a crash repeats at most one
// batch, with the same ids and times, and loses none. No request waits for the broker.
//
// The usage audit takes the same way, but reads its notices from the records.
package notify
