module github.com/kluster-project/kluster/klustertest/v2

go 1.23
