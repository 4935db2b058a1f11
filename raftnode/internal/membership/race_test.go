//race:skip This package has no goroutines.
package membership_test
