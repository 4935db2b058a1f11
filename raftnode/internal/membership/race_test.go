//race:skip This package has no goroutines.
package membership
