//race:skip This package only reads records.
package dump_test
