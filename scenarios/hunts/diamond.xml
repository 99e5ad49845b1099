<!-- A workflow with files that several tasks read, for scheduler.toml. -->
<adag>
  <job id="a" runtime="0.2"><uses file="in" link="input" size="40000"/><uses file="x" link="output" size="50000"/></job>
  <job id="b" runtime="0.3"><uses file="x" link="input" size="50000"/><uses file="y" link="output" size="30000"/></job>
  <job id="c" runtime="0.2"><uses file="x" link="input" size="50000"/><uses file="z" link="output" size="30000"/></job>
  <job id="d" runtime="0.1">
    <uses file="in" link="input" size="40000"/>
    <uses file="x" link="input" size="50000"/>
    <uses file="y" link="input" size="30000"/>
    <uses file="z" link="input" size="30000"/>
  </job>
</adag>
