//race:skip These tests mostly wait for the compiler.
package main
