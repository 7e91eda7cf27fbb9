// Package budgets has the routes for budgets and cost reports. Package budget does their arithmetic (C36).
package budgets
