//race:skip This package has no goroutines.
package yamlfile_test
