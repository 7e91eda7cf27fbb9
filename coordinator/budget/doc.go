// Package budget compares spending with the budgets of owners and of the installation, and divides cost by slice and
// cause. It is pure: it reads the state, and takes the time as an argument.
//
// Amounts are integers, in millionths of a currency. What is spent comes from the state's ledger and is exact. What is
// reserved and forecast is an estimate, which decides only whether a campaign may start or continue.
//
// [Ledger.CheckCreate], [Ledger.CheckExtend] and [Ledger.CheckResume] reject a change that would exceed a budget.
// [Ledger.PauseCommands] stops what turns out to exceed one all the same: a campaign whose cost was unknown, one
// admitted by a deposed leader, or one that must replace withdrawn samples.
//
// # Rules enforced here
//
// C36 (budgets; cost reports sum to the ledger).
package budget
