# Compares the medians of bench.json with the recorded ones, and fails where kluster spends over a tenth more.
# Time is left out: it depends on what else the machine does.
def median($shape; $what): map(select(.tool == "kluster" and .shape == $shape)[$what]) | sort | .[(length - 1) / 2 | floor];
[(map(.shape // empty) | unique[]) as $shape | ("cpu", "starts") as $what
 | {$shape, $what, now: median($shape; $what), before: ($recorded | median($shape; $what) // empty)}
 | .bad = (.now > 1.1 * .before)]
| (.[] | "\(.shape) \(.what): \(.now // "not counted") (recorded: \(.before))\(if .bad then ", over a tenth more" else "" end)"),
  (if any(.bad) then ("kluster spends more than it did\n" | halt_error(1)) else empty end)
