-- has: ["procedure\ttidy"]
CREATE PROCEDURE tidy() DO 1;
