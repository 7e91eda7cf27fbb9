-- name: capturedBetween(from, until)
-- example: from = '2030-01-01 00:00:00+00'
-- example: until = '2030-01-02 00:00:00+00'
-- within: FROM s.outcomes WHERE {}
_captured_at >= $from AND _captured_at < $until
