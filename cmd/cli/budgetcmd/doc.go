// Package budgetcmd implements `hone budget` and `hone webhook`.
package budgetcmd
