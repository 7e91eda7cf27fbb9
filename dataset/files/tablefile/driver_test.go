package tablefile

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/internal/duck"
)

// duck.ReadArrow reads a private field of DuckDB's driver, so a new version of the driver may break it. The test is
// here because this package links DuckDB anyway.
func TestTheDriversResultIsReadAsArrow(t *testing.T) {
	db, err := duck.Open("", "")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	conn, err := db.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	sum := int64(0)
	err = duck.ReadArrow(t.Context(), conn, "FROM range(?)", []any{5000}, func(batch arrow.RecordBatch) error {
		for _, value := range batch.Column(0).(*array.Int64).Int64Values() {
			sum += value
		}
		return nil
	})

	if want := int64(4999 * 5000 / 2); err != nil || sum != want {
		t.Errorf("got the sum %d and error %v, want %d", sum, err, want)
	}
}
