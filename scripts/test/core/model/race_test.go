//race:skip The searches take ten times as long under the detector.
package main
