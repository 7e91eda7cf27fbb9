package evidence

// An Executor runs do(0) to do(n-1), possibly concurrently and in any order, and returns when all have
// returned. A nil Executor runs them sequentially. Results never depend on the Executor.
type Executor func(n int, do func(i int))

func (x Executor) run(n int, do func(i int)) {
	if x == nil || n < 2 {
		for i := range n {
			do(i)
		}
		return
	}
	x(n, do)
}
