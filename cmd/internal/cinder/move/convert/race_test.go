//race:skip This package only converts records.
package convert_test
