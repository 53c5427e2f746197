module gorunner

go 1.26.0
