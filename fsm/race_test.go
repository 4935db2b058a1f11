//race:skip The state machine has no goroutines.
package fsm_test
