//race:skip This package has no goroutines.
package cinderconf_test
