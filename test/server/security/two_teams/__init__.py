"""The cases of test_two_teams.py. Team A's objects are called alpha, and team B's beta."""

NAME = "alpha"
SECRET = "classified"
SECRET_NUMBER = 7355608091142
