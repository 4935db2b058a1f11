//race:skip make sim-race runs these tests under the detector.
package sim
