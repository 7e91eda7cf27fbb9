//go:build !amd64

package camera

func vectorise[Out, In, Constant number](_ operation, _ []Out, _, _ []In, _ [4]Constant) int {
	return 0
}

func vectoriseInterpolation(_, _ []float32, _ int, _ []int32, _, _ []float32) int { return 0 }

func vectoriseSplit(_ []int32, _ []float32, _ []float64, _, _, _ float64) int { return 0 }
