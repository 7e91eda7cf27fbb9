// Package faulttest is mutation testing: each bug in [fault.Plants] has a test that passes without the bug and fails
// with it. [Noticed] injects the bugs of one package, one at a time.
package faulttest
