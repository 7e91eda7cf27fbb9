package schedule

// heapItem is an element of a [heapOf].
type heapItem[T any] interface {
	// precedes reports whether the item leaves the heap before other.
	precedes(other T) bool
	// setIndex tells the item its index in the heap, or -1 once it has left.
	setIndex(to int)
}

// heapOf implements heap.Interface.
type heapOf[T heapItem[T]] []T

func (h heapOf[T]) Len() int           { return len(h) }
func (h heapOf[T]) Less(i, j int) bool { return h[i].precedes(h[j]) }
func (h heapOf[T]) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].setIndex(i)
	h[j].setIndex(j)
}

func (h *heapOf[T]) Push(x any) {
	item := x.(T)
	item.setIndex(len(*h))
	*h = append(*h, item)
}

func (h *heapOf[T]) Pop() any {
	last := len(*h) - 1
	item := (*h)[last]
	clear((*h)[last:])
	*h = (*h)[:last]
	item.setIndex(-1)
	return item
}
