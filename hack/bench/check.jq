# Compares the medians in bench.json with the recorded ones, and fails if CPU time or the number of
# processes started rose by more than 10%. Wall time is ignored because it depends on host load.
def median($shape; $what): map(select(.tool == "kluster" and .shape == $shape)[$what] | values) | sort | .[(length - 1) / 2 | floor];
[(map(.shape // empty) | unique[]) as $shape | ("cpu", "starts") as $what
 | {$shape, $what, now: median($shape; $what), before: ($recorded | median($shape; $what) // empty)}
 | .bad = (.now > 1.1 * .before)]
| (.[] | "\(.shape) \(.what): \(.now // "not counted") (recorded: \(.before))\(if .bad then ", up more than 10%" else "" end)"),
  (if any(.bad) then ("kluster uses more resources than in the recorded benchmark\n" | halt_error(1)) else empty end)
