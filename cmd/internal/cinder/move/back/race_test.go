//race:skip This package only converts records.
package back_test
