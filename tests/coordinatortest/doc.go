// Package coordinatortest is a test harness for the coordinator and its HTTP API. It runs a real node, with a real
// log and state, in a synctest bubble, against in-memory fakes of the lake, the gates and the view.
package coordinatortest
