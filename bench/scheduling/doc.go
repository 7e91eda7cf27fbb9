// Package scheduling implements `bench schedule`, which compares the scheduler's makespan and cost with a lower bound
// and with baseline schedulers. Fleets are simulated in virtual time, with the leader's scheduler. SCHEDULE.md in the
// parent directory has the method and the figures.
package scheduling
