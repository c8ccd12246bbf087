module example.com/generated

go 1.27.0

require gopkg.in/validator.v2 v2.0.1
